package operation

// Some operations can run in any of the store's numbered databases. For a database other than 0,
// two bytes precede the operation's encoding: databaseMark and the database's number. This package
// skips them when it finds or decodes an operation, so no declaration needs to handle databases.

const (
	// Databases is the number of databases, which count from 0.
	Databases = 16

	databaseMark = 233 // precedes a database's number, so no operation may have this kind
)

// AppendDatabase appends the bytes that precede an operation in a database: none for database 0.
func AppendDatabase(dst []byte, database int) []byte {
	if database == 0 {
		return dst
	}
	return append(dst, databaseMark, byte(database))
}

// SplitDatabase returns the database of an encoded command or query, and the rest of the encoding.
func SplitDatabase(encoded []byte) (database int, rest []byte) {
	if len(encoded) > 2 && encoded[0] == databaseMark && encoded[1] > 0 && encoded[1] < Databases {
		return int(encoded[1]), encoded[2:]
	}
	return 0, encoded
}

// DatabaseOf returns the database of an encoded command or query.
func DatabaseOf(encoded []byte) int {
	database, _ := SplitDatabase(encoded)
	return database
}

// queueEscape begins the name of a wait queue in which the number of a database follows.
const queueEscape = 0

// QueueName returns the name of the wait queue for an object in a database. Objects with the same
// name in different databases get different queues.
func QueueName(database int, name string) string {
	if database == 0 && (name == "" || name[0] != queueEscape) {
		return name
	}
	return string([]byte{queueEscape, byte(database)}) + name
}

// SplitQueueName returns the database and the name from which QueueName has made queue.
func SplitQueueName(queue string) (database int, name string) {
	if queue == "" || queue[0] != queueEscape {
		return 0, queue
	}
	return int(queue[1]), queue[2:]
}

// QueueNames returns the QueueName of each name.
func QueueNames(database int, names []string) []string {
	queues := make([]string, len(names))
	for i, name := range names {
		queues[i] = QueueName(database, name)
	}
	return queues
}

// argumentOf returns an encoded command or query without its database and its kind.
func argumentOf(encoded []byte) []byte {
	_, rest := SplitDatabase(encoded)
	return rest[1:]
}
