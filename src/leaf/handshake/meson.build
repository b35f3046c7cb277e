leaf_handshake_sources = files()
