apiVersion: v2
name: klamm
description: A cluster of Klamm, a replacement for Apache Kafka
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.27.0-0"
keywords: [kafka, kraft, streaming]
