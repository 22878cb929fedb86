package handlers

import "github.com/drystone-store/drystone/internal/store/redis"

var elementWriters = [...]func(redis.ReplyWriter, []byte){
	'e': redis.WriteEntry,
	':': redis.WriteDecimal,
	'$': redis.ReplyWriter.Bulk,
	'+': func(w redis.ReplyWriter, text []byte) { w.Status(string(text)) },
	'-': func(w redis.ReplyWriter, text []byte) { w.Error(string(text)) },
	',': redis.WriteScore,
	'_': func(w redis.ReplyWriter, _ []byte) { w.Null() },
	'N': func(w redis.ReplyWriter, _ []byte) { w.NullArray() },
	'*': headerWriter(redis.ReplyWriter.Array, redis.ReplyWriter.Array),
	'%': headerWriter(redis.ReplyWriter.Map, redis.ReplyWriter.Map),
	'P': headerWriter(redis.ReplyWriter.Map, redis.ReplyWriter.Array),
	'M': headerWriter(redis.ReplyWriter.Array, redis.ReplyWriter.Map),
	'p': func(w redis.ReplyWriter, key []byte) { writePairKey(w, key, w.IsRESP3()) },
	'm': func(w redis.ReplyWriter, key []byte) { writePairKey(w, key, !w.IsRESP3()) },
}

func headerWriter(resp2, resp3 func(redis.ReplyWriter, int)) func(redis.ReplyWriter, []byte) {
	return func(w redis.ReplyWriter, digits []byte) {
		if n, _ := redis.ParseInteger(digits); w.IsRESP3() {
			resp3(w, int(n))
		} else {
			resp2(w, int(n))
		}
	}
}

func writePairKey(w redis.ReplyWriter, key []byte, nested bool) {
	if nested {
		w.Array(2)
	}
	w.Bulk(key)
}

func writeEmitted(w redis.ReplyWriter, element []byte) {
	elementWriters[element[0]](w, element[1:])
}

func formatEmitted(f *redis.Formatter) {
	if !f.Failed(f.Next()) {
		f.Each(writeEmitted)
	}
}
