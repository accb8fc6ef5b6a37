apiVersion: v2
name: node-red
version: 1.0.0
