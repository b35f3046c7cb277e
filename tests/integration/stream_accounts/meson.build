# JetStream across accounts, and in operator mode.
