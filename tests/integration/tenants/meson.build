# Many accounts, checked against a model. The backend is part of the seed.
if is_variable('martlet_server') and has_replication
  tenant_model = pytest + [files('test_tenant_model.py')]
  test('tenant-model', python3, args: tenant_model, suite: 'integration')
  test('long-tenant-model', python3, args: tenant_model + ['--full'], suite: 'long', is_parallel: false, timeout: 3600)
endif
