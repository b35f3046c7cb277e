# What publishers send to streams: batches, and text that must not break a format.
foreach name : ['batch_publishing', 'user_text'] + (sanitizer == 'none' ? ['nats_bench'] : [])
  test(name, python3, args: pytest + [files('test_' + name + '.py')], suite: 'integration')
endforeach
