package importclient

// maxImportNames bounds each list of objects in a Result.
const maxImportNames = 10

// importForecast is the part of a reply that predicts the effect of a batch.
type importForecast struct {
	Differing  []uint64
	AddedBytes uint64 `json:"added_bytes"`
	FreedBytes uint64 `json:"freed_bytes"`
	NowMs      int64  `json:"now_ms"`

	ClusterVersion uint64 `json:"cluster_version"`
}

// compare sends a batch, including its elements, to the cluster's check, which writes nothing. It
// records the objects in which a merge would keep a value that differs from the input's.
func (r *importRun) compare(action string, b *importBatch) (reply importReply, _ error) {
	if err := r.request(checkPath, action, b, &reply); err != nil {
		return reply, err
	}
	if reply.Report != nil {
		r.result.addGroups(reply.Report)
		r.result.addJobs(reply.Report)
	}
	r.noteDiffering(b, reply.Differing)
	return reply, nil
}

// noteDiffering adds objects to the result's Differing. numbers are the positions of their parts in
// b, counted from 1.
func (r *importRun) noteDiffering(b *importBatch, numbers []uint64) {
	sum := &r.result
	for _, number := range numbers {
		if number-1 >= uint64(len(b.parts)) || b.parts[number-1].Object == r.lastDiffering {
			continue
		}
		r.lastDiffering = b.parts[number-1].Object
		if sum.Differing++; len(sum.FirstDiffering) < maxImportNames {
			sum.FirstDiffering = append(sum.FirstDiffering, r.lastDiffering)
		}
	}
}

// forecast ends a dry run: it compares the values, and estimates whether the input fits the quota.
func (r *importRun) forecast() error {
	var added, freed uint64
	err := r.eachBatch("comparing", r.addBacklogs, func(b *importBatch) error {
		reply, err := r.compare("finish", b)
		if b.end() > r.last.Position {
			added, freed = added+reply.AddedBytes, freed+reply.FreedBytes
		}
		return err
	})
	if err != nil || added <= freed {
		return err
	}
	used, quota, err := r.cluster.Quota(r.ctx)
	if after := used + added - freed; quota > 0 {
		r.result.OverQuotaBytes = after - min(after, quota)
	}
	return err
}
