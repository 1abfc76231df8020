package commonconfig

var Definition = definition
