test('saved-stores', python3, args: pytest + [files('test_saved_stores.py')], suite: 'integration', timeout: 300)
