module example.com/jobs

go 1.27.0

require github.com/drystone-store/drystone v0.0.0
