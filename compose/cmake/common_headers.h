// The headers that many batches include. They are precompiled, so a change to one of them rebuilds
// everything.
#pragma once

// clang reports that std::stable_sort of libstdc++ 12 calls a deprecated function.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include <algorithm>
#pragma GCC diagnostic pop

#include <flatbuffers/flatbuffers.h>
#include <flatbuffers/reflection.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <atomic>
#include <boost/container/flat_map.hpp>
#include <boost/json.hpp>
#include <charconv>
#include <chrono>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <unordered_map>
#include <variant>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/feed.h"
#include "bus/kit/informer.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object.h"
#include "schemas/lib/quantity.h"
