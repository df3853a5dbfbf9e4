"""Entry point of the container image: settings from the variables of the Nacos image, and life in Kubernetes."""
