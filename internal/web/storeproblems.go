package web

import (
	"net/http"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
)

// Codes that only the store gives.
const (
	codeNoSuchStack api.Code = "no_such_stack"
	codeWrongType   api.Code = "wrong_type"
	codeLeaseLost   api.Code = "lease_lost"

	codeResultsTooLarge api.Code = "results_too_large"
	codeResultsWithheld api.Code = "results_withheld"
)

// storeErrors has the rows of the store.
var storeErrors = newExplained(storeExplanations)

const aboutStoreErrors = "The seed's six calls answer the same errors in one line of text: " +
	"the code, a colon, the detail.\n"

var storeExplanations = slices.Concat(keyExplanations, []Explanation{
	{
		"no_such_stack", []int{http.StatusNotFound}, "There is no such stack",
		[]string{applied, notApplied},
		"The stack was never created, or was deleted. An emptied stack stays, and is not missing.",
		fateInLog,
		"Create it with `PUT /v1/stacks/{name}`, or let a push create it.",
	}, {
		"wrong_type", []int{http.StatusConflict}, "The name stands for something of another type",
		[]string{applied, notApplied},
		"Stacks, keys and decisions share one space of names, and each name has one type.",
		fateInLog, "Use another name, or delete what stands there: a stack or a key, " +
			"for a decision stays.",
	}, {
		"lease_lost", []int{http.StatusGone}, "The lease has ended", []string{notApplied},
		"The time of the lease was over before the value was acknowledged, or somebody has ended it " +
			"with ack or nack.",
		"Nothing was done. If the value was not acknowledged before, it went back to its stack, and " +
			"somebody else may have it by now.",
		"Leave what depends on the value undone, or undo it. To keep a value for longer, reserve it " +
			"with a higher lease_ms, or extend the lease in time.",
	}, {
		"results_too_large", []int{http.StatusRequestEntityTooLarge},
		"The results of the transaction pass 16 MiB", []string{notApplied},
		"The values and names in the results of a transaction may have 16 MiB together.",
		"No step was done. The field step names the one that passed the limit.",
		"Read or take less in one transaction.",
	}, {
		"results_withheld", []int{http.StatusConflict},
		"The transaction was applied, but its results pass 32 MiB", []string{applied},
		"Before cluster version 4, a transaction is applied however large its results are.",
		"All steps were done, but the results are not delivered.",
		"Do not send it again. Read the values with several requests.",
	},
})
