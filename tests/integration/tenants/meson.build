# Many accounts, checked against a model.
