package health

// Logger writes a line to the node's log. details has alternating names and values.
type Logger func(level int, text string, details ...any)

// The levels of a log line, as in log/slog, which a deterministic package must not import.
const Debug, Info, Warn, Error = -4, 0, 4, 8
