module oncegate/e2e/cluster

go 1.26.0
