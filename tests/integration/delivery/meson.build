test('stream-deliveries', python3,
  args: pytest + [files('test_stream_deliveries.py')], suite: 'integration')
