package tester

import "example.invalid/drawing"

func Annotate(tag, text, details string) { drawing.Add(tag, text, details) }
