package languages

import (
	"encoding/json"
	"testing"
)

// In the tests of pipelines, a job's value is a script: a list of calls of the client's API. Each
// language has one small worker that runs such scripts, so each scenario is written once. To add a
// language, translate testdata/scriptworker.py, and add a row to languages.
//
// A worker's arguments are its lease and its history in milliseconds, and then its stacks. It finds
// the cluster in the variables DRYSTONE_*. It runs jobsPerStack jobs of each stack at once, with a
// backoff of 50 ms that does not grow, and with 1,000 deliveries. It prints its client's reports,
// and from its client's wrap the lines "began ID LEASE." and "ended ID LEASE.", where ID is the
// script's.

// language is a client that implements pipelines.
type language struct {
	name  string
	start func(t *testing.T, env, args []string) *worker
}

var languages = []language{
	{"go", startGoScriptWorker},
	{"python", startPythonScriptWorker},
	{"typescript", startNodeScriptWorker},
}

const jobsPerStack = 3

func startGoScriptWorker(t *testing.T, env, args []string) *worker {
	return startSelf(t, env, scriptWorkerMode, args...)
}

func startPythonScriptWorker(t *testing.T, env, args []string) *worker {
	return startPython(t, env, append([]string{"testdata/scriptworker.py"}, args...)...)
}

func startNodeScriptWorker(t *testing.T, env, args []string) *worker {
	return startNode(t, env, "scriptworker.ts", args...)
}

// script is the value of a job.
type script struct {
	ID    string `json:"id"`
	Calls []call `json:"calls"`
}

// call is one line of a script. The functions below describe each kind. A worker lets the error of
// a call fail the job.
type call struct {
	Do      string      `json:"do"`
	Stack   string      `json:"stack,omitempty"`
	Unique  string      `json:"unique,omitempty"`
	Part    string      `json:"part,omitempty"`
	Parts   []string    `json:"parts,omitempty"`
	Value   *script     `json:"value,omitempty"`
	Options pushOptions `json:"options,omitzero"`
	Number  int         `json:"number,omitempty"`
	Path    string      `json:"path,omitempty"`
}

type pushOptions struct {
	Unique  string `json:"unique,omitempty"`
	KeepMs  int64  `json:"keep_ms,omitempty"`
	DelayMs int64  `json:"delay_ms,omitempty"`
	Group   string `json:"group,omitempty"`
	First   bool   `json:"first,omitempty"`
}

// receipt is the follow-up that a call of report enqueues.
type receipt struct {
	ID       string            `json:"id"`
	Lease    uint64            `json:"lease"`
	Language string            `json:"language"`
	Answers  []json.RawMessage `json:"answers"` // of the earlier calls that have one
}

func newScript(id string, calls ...call) script { return script{id, append([]call{}, calls...)} }

func enqueueOnAck(stack string, value script, o pushOptions) call {
	return call{Do: "enqueue_on_ack", Stack: stack, Value: &value, Options: o}
}

// enqueueWhen answers whether the job is a duplicate.
func enqueueWhen(stack string, parts []string, value script, o pushOptions) call {
	return call{Do: "enqueue_when", Stack: stack, Parts: parts, Value: &value, Options: o}
}

func arrive(stack, unique, part string) call {
	return call{Do: "arrive", Stack: stack, Unique: unique, Part: part}
}

// abandon answers whether a job was abandoned.
func abandon(stack, unique string) call { return call{Do: "abandon", Stack: stack, Unique: unique} }

// setResult sets a string as the result: the job's lease, padded with spaces to size characters.
func setResult(size int) call { return call{Do: "set_result", Number: size} }

// readResult answers with such a result without its padding, or with null if none is recorded.
func readResult(stack, unique string) call {
	return call{Do: "result", Stack: stack, Unique: unique}
}

// readHistory answers with null for an unknown job, and otherwise with a list of strings: the
// state, each missing part, and for each run "ok DELIVERY" or "failed DELIVERY".
func readHistory(stack, unique string) call {
	return call{Do: "history", Stack: stack, Unique: unique}
}

// failUntil fails the deliveries before the given one, with an error that contains "not yet".
func failUntil(delivery int) call { return call{Do: "fail_until", Number: delivery} }

// hold returns at once if a file exists. Otherwise it prints "holds ID LEASE.", and waits for the
// file, even if the lease is lost.
func hold(path string) call { return call{Do: "hold", Path: path} }

// report enqueues a receipt in the ledger with the job's ack. A receipt has no unique name, so the
// ledger shows each commit of a job, in order.
func report() call { return call{Do: "report", Stack: ledgerStack} }
