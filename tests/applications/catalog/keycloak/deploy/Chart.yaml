apiVersion: v2
name: keycloak
version: 1.0.0
