// libraft's header for C++. Private to this folder.
#pragma once

// Its assertions about the size of structures define types within sizeof, which only C allows.
#define static_assert(...)
extern "C" {
#include <raft.h>
}
#undef static_assert
