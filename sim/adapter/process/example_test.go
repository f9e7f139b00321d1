package process_test

import (
	"context"
	"fmt"
	"log"

	"ticketing/sim"
	"ticketing/sim/adapter/process"
)

func ExampleOpen() {
	client, err := process.Open(context.Background(), "../../drivers/python-0.3/run")
	if err != nil {
		log.Fatal(err)
	}
	runner := sim.NewRunner(client)
	defer runner.Close()

	res, err := runner.Run(1, sim.Config{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.Verdict)
}
