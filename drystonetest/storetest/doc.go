// Package storetest runs the drystone store inside a test's process, for programs that use its
// jobs, locks and keys. It needs no binary and no container.
//
// [New] starts the real store as a cluster of one node, on loopback ports and in a temporary
// directory. Each store has its own data and clock, so tests can run in parallel.
//
//	func TestReminder(t *testing.T) {
//		store := storetest.New(t)
//		mails := client.NewJobs[Mail](store.Client(), "mails")
//		go mails.Work(t.Context(), send, client.WorkOptions{})
//
//		mails.Enqueue(t.Context(), Mail{To: "anna"}, client.EnqueueOptions{Delay: 24 * time.Hour})
//		store.Advance(24 * time.Hour) // the job is now due
//		store.WaitIdle("mails")       // the worker has now finished it
//		…
//	}
//
// # Time
//
// The store's clock runs like a real one, and [Store.Advance] moves it further. That affects only
// the store: time.Now and the timers of your program are unchanged. If the program computes times
// for its jobs, let it read the clock through a function, and pass [Store.Now] in tests.
//
// [client.Client.Repeat] follows the store's clock. Once its OnReady has been called, each Advance
// by a period and WaitIdle give one run. After a run was cancelled or deleted, Repeat needs up to a
// second of real time to enqueue the next one.
//
// Advance also ends locks and leases, and waits only briefly for the jobs that are running. If your
// jobs take long, call [Store.WaitIdle] first.
//
// The store uses real sockets, so it cannot run in a bubble of testing/synctest.
package storetest
