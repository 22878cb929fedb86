// This file keeps the recordings out of the download of the module above.
module recordings

go 1.27.0
