module example.com/siblings

go 1.27.0
