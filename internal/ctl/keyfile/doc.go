// Package keyfile reads and writes files of keys and values: JSON Lines and CSV.
//
// In JSON Lines each line is {"key":"a","value":"1"}, with key_base64 or value_base64 for binary data. These are the
// field names of the REST answers and of POST /kv?import. A Writer adds "first":true to the first line and "last":true
// to the last, so that a Reader notices a file that is cut off. A leased key has "leased":true.
//
// In CSV the columns are key, value and encoding. A Writer adds export_row, with which a Reader notices rows that were
// lost or added, in whatever order the rows are:
//
//	key,value,encoding,export_row
//	config/color,green,,row 1
//	config/code,"""007""",json,row 2
//	config/logo,iVBORw0KGgo=,base64,row 3 of 3
//
// encoding is empty if the cells are plain text. With json, a cell that begins with a quotation mark is a JSON string.
// That protects text that a spreadsheet would change, such as 007, a date or a formula. With base64 the value is
// base64, and the key is as with json. With base64-both the key is base64 too. A leased key has the encoding leased, or
// json+leased and the like.
//
// A Reader also takes the dumps of etcdctl and Consul, and keys cut out of them. It decides once for the whole
// file what is base64.
//
// A Reader also accepts such files after people or spreadsheets have edited them. Ambiguous input is an Error, which
// names the line and the remedy. The package knows no cluster, and opens no file: paxosctl (internal/ctl) does.
package keyfile
