# A small Helm chart: the application of docs/guides/pipeline.md.
apiVersion: v2
name: shop
version: 1.0.0
