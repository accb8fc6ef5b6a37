// Huge pages: reserved by the node's administrator, requested as hugepages-SIZE.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::core::v1 {
struct Container;
}

namespace kubus::kubelet {

constexpr const char* kHugePages = "hugepages-";  // then the page size

// The bytes reserved for each page size that the kernel supports: "2Mi", "1Gi".
using HugePages = std::map<std::string, int64_t>;

// Reads the directories hugepages-<size>kB below `dir`.
HugePages read_huge_pages(const std::string& dir = "/sys/kernel/mm/hugepages");

// Returns the limit for each page size of the node, 0 for those that the container doesn't request,
// under the runtime's names of the sizes: "2MB". None if no page is reserved. kInvalid: the
// container requests a size that the node doesn't have.
Result<std::map<std::string, int64_t>> huge_page_limits(const core::v1::Container& container,
                                                        const HugePages& node);

}  // namespace kubus::kubelet
