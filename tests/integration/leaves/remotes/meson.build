test('leaves_remotes', python3,
  args: pytest + files('test_remotes.py'),
  suite: 'integration')
