// Command user calls the store at a URL through a generated client, writes keys under a prefix, and prints the answers.
// The test adds the client as client.go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// decoded returns an answer that the client has decoded. If there is none, it prints the body and ends the program.
func decoded[T any](answer *T, body []byte) T {
	if answer == nil {
		log.Fatalf("unexpected answer: %s", body)
	}
	return *answer
}

func main() {
	ctx, store, prefix := context.Background(), must(NewClientWithResponses(os.Args[1])), os.Args[2]
	colour, shape := prefix+"colour", prefix+"shape"

	put := must(store.PutKeyWithBodyWithResponse(ctx, colour, &PutKeyParams{Timeout: new("30s")},
		"application/octet-stream", strings.NewReader("blue")))
	written := decoded(put.JSON200, put.Body)
	fmt.Printf("put: succeeded=%v version=%s\n", written.Succeeded, *written.Key.Version)

	fmt.Printf("get: %s\n", must(store.GetKeyWithResponse(ctx, colour, &GetKeyParams{Timeout: new("30s")})).Body)
	asJSON := &GetKeyParams{Accept: new("application/json"), Timeout: new("30s")}
	get := must(store.GetKeyWithResponse(ctx, colour, asJSON))
	got := must(decoded(get.JSON200, get.Body).AsGot())
	fmt.Printf("get as JSON: %s=%s, as written: %v\n", got.Key, *got.Value, got.ModRevision == written.Revision)

	for range 2 { // the condition holds only the first time
		txn := must(store.RunTransactionWithResponse(ctx, &RunTransactionParams{Timeout: new("30s")}, Txn{
			If: &[]Condition{{Key: &colour, ModRevision: &got.ModRevision}},
			Then: &[]Operation{
				{Put: &PutOp{Key: &colour, Value: new("green")}},
				{Put: &PutOp{Key: &shape, Value: new("round")}},
			},
		}))
		result, responses := decoded(txn.JSON200, txn.Body), 0
		if result.Responses != nil {
			responses = len(*result.Responses)
		}
		fmt.Printf("transaction: succeeded=%v responses=%d\n", result.Succeeded, responses)
	}

	underPrefix := &ListKeysParams{Start: &prefix, Prefix: new(true), Timeout: new("30s")}
	list := must(store.ListKeysWithResponse(ctx, underPrefix))
	page := must(decoded(list.JSON200, list.Body).AsKeys())
	fmt.Printf("list: count=%s", page.Count)
	for _, k := range page.Keys {
		fmt.Printf(" %s=%s", *k.Key, *k.Value)
	}

	missing := must(store.GetKeyWithResponse(ctx, prefix+"missing", asJSON))
	fmt.Printf("\nget of a missing key: %d\n", decoded(missing.ApplicationproblemJSONDefault, missing.Body).Status)
}
