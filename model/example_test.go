package model_test

import (
	"fmt"

	"ticketing/model"
)

// A lock can be granted again only after the previous grant has ended.
func ExampleLock() {
	var lock model.Lock
	for _, step := range []model.Step{
		{Effect: model.Grant, Token: 1, To: model.Never},
		{Effect: model.Grant, Token: 2, Previous: 1, To: model.Never},
		{Effect: model.End, Token: 1, To: model.Never},
		{Effect: model.Grant, Token: 2, Previous: 1, To: model.Never},
	} {
		var ok bool
		lock, ok = lock.Step(&step)
		fmt.Printf("accepted=%v held=%v token=%d\n", ok, lock.Held, lock.Token)
	}
	// Output:
	// accepted=true held=true token=1
	// accepted=false held=true token=1
	// accepted=true held=false token=1
	// accepted=true held=true token=2
}
