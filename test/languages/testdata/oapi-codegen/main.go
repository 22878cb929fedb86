// This program pushes, reserves and acknowledges jobs with the client that oapi-codegen has
// generated. No request sets a field that has a default.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
)

func main() {
	ctx := context.Background()
	c, err := NewClientWithResponses(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	wantOK(c.PushWithResponse(ctx, "jobs", nil, PushJSONRequestBody{Values: []string{"first"}}))

	var step Step
	if err := step.FromPushStep(PushStep{Do: "push", Stack: "jobs", Value: new("second")}); err != nil {
		log.Fatal(err)
	}
	wantOK(c.TxnWithResponse(ctx, nil, TxnJSONRequestBody{Then: &[]Step{step}}))

	for range 2 {
		request := ReserveManyJSONRequestBody{Stacks: []string{"jobs"}}
		job := wantOK(c.ReserveManyWithResponse(ctx, nil, request)).JSON200.Items[0]
		fmt.Println("reserved", job.Value)
		wantOK(c.AckWithResponse(ctx, job.Stack, nil, AckJSONRequestBody{Lease: job.Lease}))
	}
}

func wantOK[Response interface{ StatusCode() int }](response Response, err error) Response {
	if err != nil {
		log.Fatal(err)
	}
	if response.StatusCode() != http.StatusOK {
		log.Fatalf("%T has the status %d", response, response.StatusCode())
	}
	return response
}
