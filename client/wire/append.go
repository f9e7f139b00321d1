package wire

import "strconv"

// Bytes lets the Append functions take a field as a string or a byte slice, without a conversion.
type Bytes interface{ ~string | ~[]byte }

// AppendHello appends the request "H version credential", the first frame of every connection.
func AppendHello[C Bytes](dst []byte, credential C) []byte {
	dst = append(dst, "H "+Version...)
	return end(word(dst, credential))
}

// AppendAcquire appends the request "A key owner wait lease". wait and lease are in milliseconds.
func AppendAcquire[K, O Bytes](dst []byte, key K, owner O, wait, lease uint32) []byte {
	dst = word(word(append(dst, 'A'), key), owner)
	return end(number(number(dst, uint64(wait)), uint64(lease)))
}

// AppendRelease appends the request "R key token".
func AppendRelease[K Bytes](dst []byte, key K, token uint64) []byte {
	return end(number(word(append(dst, 'R'), key), token))
}

// AppendGranted appends the reply "A key owner token lease". lease is in milliseconds.
func AppendGranted[K, O Bytes](dst []byte, key K, owner O, token uint64, lease uint32) []byte {
	dst = word(word(append(dst, 'A'), key), owner)
	return end(number(number(dst, token), uint64(lease)))
}

// AppendTimedOut appends the reply "T key owner".
func AppendTimedOut[K, O Bytes](dst []byte, key K, owner O) []byte {
	return end(word(word(append(dst, 'T'), key), owner))
}

// AppendBusy appends the reply "B key owner".
func AppendBusy[K, O Bytes](dst []byte, key K, owner O) []byte {
	return end(word(word(append(dst, 'B'), key), owner))
}

// AppendReleased appends the reply "R key token".
func AppendReleased[K Bytes](dst []byte, key K, token uint64) []byte {
	return end(number(word(append(dst, 'R'), key), token))
}

// AppendNotFound appends the reply "N key token".
func AppendNotFound[K Bytes](dst []byte, key K, token uint64) []byte {
	return end(number(word(append(dst, 'N'), key), token))
}

// AppendMoved appends the redirect "M addr".
func AppendMoved[A Bytes](dst []byte, addr A) []byte {
	return end(word(append(dst, 'M'), addr))
}

// AppendNotice appends the leader notice "L addr".
func AppendNotice[A Bytes](dst []byte, addr A) []byte {
	return end(word(append(dst, 'L'), addr))
}

// AppendError appends the reply "E code text", or "E code" if text is empty. code is one or more bytes of '!'..'~';
// text may also contain spaces. Together they must not exceed MaxFrame-4 bytes.
func AppendError[C, T Bytes](dst []byte, code C, text T) []byte {
	dst = word(append(dst, 'E'), code)
	if len(text) > 0 {
		dst = word(dst, text)
	}
	return end(dst)
}

func word[B Bytes](dst []byte, w B) []byte { return append(append(dst, ' '), w...) }

func number(dst []byte, v uint64) []byte { return strconv.AppendUint(append(dst, ' '), v, 10) }

func end(dst []byte) []byte { return append(dst, '\n') }
