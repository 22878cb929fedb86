// This file keeps the archives out of the download of the module above.
module released

go 1.27.0
