project('shop', 'c')
executable('shop', 'src/main.c', 'src/price.c', link_args: '-Wl,--build-id')
