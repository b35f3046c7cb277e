# User JWTs and auth callout.
test('login', python3,
  args: pytest + files('test_callout.py', 'test_jwt_changes.py', 'test_jwt_login.py', 'test_kept_rights.py'),
  suite: 'integration')
