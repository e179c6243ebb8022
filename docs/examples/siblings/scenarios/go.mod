module scenarios

go 1.27.0

require cartwheel v0.0.0

replace cartwheel => ../../../..
