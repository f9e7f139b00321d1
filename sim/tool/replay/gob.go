package replay

import (
	"bytes"
	"encoding/gob"

	"ticketing/sim/engine/choice"
)

// This file lets package gob send a File or a Recording to another process.

func init() { gob.Register(&choice.Divergence{}) }

// Draws lists the draws of a run, in order.
type Draws []choice.Draw

// packedDraws holds each distinct draw once. Sending the names of a million draws would take longer than their run.
type packedDraws struct {
	Distinct []choice.Draw
	Indexes  []int
}

// GobEncode implements [gob.GobEncoder].
func (draws Draws) GobEncode() ([]byte, error) {
	p := packedDraws{Indexes: make([]int, len(draws))}
	indexOf := map[choice.Draw]int{}
	for i, d := range draws {
		index, ok := indexOf[d]
		if !ok {
			index = len(p.Distinct)
			p.Distinct, indexOf[d] = append(p.Distinct, d), index
		}
		p.Indexes[i] = index
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(p)
	return b.Bytes(), err
}

// GobDecode implements [gob.GobDecoder].
func (draws *Draws) GobDecode(data []byte) error {
	var p packedDraws
	err := gob.NewDecoder(bytes.NewReader(data)).Decode(&p)
	*draws = make(Draws, len(p.Indexes))
	for i, index := range p.Indexes {
		(*draws)[i] = p.Distinct[index]
	}
	return err
}
