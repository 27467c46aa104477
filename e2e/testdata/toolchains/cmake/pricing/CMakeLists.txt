add_library(pricing SHARED price.c)
