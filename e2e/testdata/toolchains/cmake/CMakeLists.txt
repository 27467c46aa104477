cmake_minimum_required(VERSION 3.24)
project(shop VERSION 1.0 LANGUAGES C CXX)
add_link_options(-Wl,--build-id)

include(FetchContent)
FetchContent_Declare(pricing URL ${CMAKE_CURRENT_SOURCE_DIR}/pricing)
FetchContent_MakeAvailable(pricing)

add_executable(shop src/main.cpp)
target_link_libraries(shop PRIVATE pricing)

install(TARGETS shop pricing)
set(CPACK_GENERATOR TGZ)
include(CPack)
