module example.com/jobs

go 1.26.0

require github.com/drystone-store/drystone v0.0.0
