// Checks with porcupine whether a history of registers is linearizable. It uses only values and times, and no revisions.
//
//	linearizable < HISTORY
//
// HISTORY is a JSON array of operations. Every put must write a unique value. The exit code is 0 if the history is
// linearizable, 1 if it is not, and 2 if it cannot be read.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Kind  string // "put" or "range"
	Key   string
	Value string // empty: a range that did not find the key
	Begun int64
	Ended *int64 // nil: a put without a response, which may take effect at any later time
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		return op.Kind == "put" || op.Value == state, op.Value
	},
}

func main() {
	var history []operation
	if err := json.NewDecoder(os.Stdin).Decode(&history); err != nil || len(history) == 0 {
		fmt.Println("the input has no history:", err)
		os.Exit(2)
	}
	checked := 0
	for key, operations := range byKey(history) {
		if !porcupine.CheckOperations(register, operations) {
			fmt.Printf("the history of %s is not linearizable\n", key)
			os.Exit(1)
		}
		checked += len(operations)
	}
	fmt.Printf("porcupine accepts %d operations\n", checked)
}

// Leaves out the puts without a response whose value no range has read. They can always be ordered last, and each one
// would double the search.
func byKey(history []operation) map[string][]porcupine.Operation {
	read := map[[2]string]bool{}
	for _, op := range history {
		if op.Kind == "range" {
			read[[2]string{op.Key, op.Value}] = true
		}
	}
	keys := map[string][]porcupine.Operation{}
	for _, op := range history {
		ended := int64(math.MaxInt64)
		if op.Ended != nil {
			ended = *op.Ended
		} else if !read[[2]string{op.Key, op.Value}] {
			continue
		}
		keys[op.Key] = append(keys[op.Key], porcupine.Operation{Input: op, Call: op.Begun, Return: ended})
	}
	return keys
}
