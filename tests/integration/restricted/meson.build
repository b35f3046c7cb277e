test('restricted-user', python3, args: pytest + [files('test_restricted_user.py')], suite: 'integration')
