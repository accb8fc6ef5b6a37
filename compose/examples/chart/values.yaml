host: shop.example.com
replicas: 1
memory: 8Mi
listen: "8080"
