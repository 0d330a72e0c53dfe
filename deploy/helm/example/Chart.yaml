apiVersion: v2
name: shop
version: 1.0.0
dependencies: [{name: oncegate, version: 0.1.0, repository: "file://../oncegate"}]
