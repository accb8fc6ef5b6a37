#include "agents/kubelet/devices/huge_pages.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

// "2Mi" → "2MB"
std::string runtime_name(const std::string& size) {
  return size.substr(0, size.size() - 1) + "B";
}

}  // namespace

HugePages read_huge_pages(const std::string& dir) {
  HugePages out;
  std::error_code code;
  for (fs::directory_iterator at(dir, code), end; !code && at != end; at.increment(code)) {
    std::string name = at->path().filename().string();
    int64_t kib = 0, pages = 0;
    if (name.rfind(kHugePages, 0) != 0) continue;
    const char* digits = name.c_str() + std::string_view(kHugePages).size();
    if (std::from_chars(digits, name.c_str() + name.size(), kib).ec != std::errc() || kib <= 0)
      continue;
    std::ifstream(at->path() / "nr_hugepages") >> pages;
    auto size = Quantity::parse(std::to_string(kib) + "Ki");
    if (size) out[size->str()] = pages * kib * 1024;
  }
  return out;
}

Result<std::map<std::string, int64_t>> huge_page_limits(const core::v1::Container& container,
                                                        const HugePages& node) {
  std::map<std::string, int64_t> out;
  for (const auto& [size, bytes] : node) out[runtime_name(size)] = 0;
  const auto* limits = container.resources() ? container.resources()->limits() : nullptr;
  for (size_t i = 0; limits && i < limits->size(); ++i) {
    std::string name = string_of(limits->Get(i)->key());
    auto amount = Quantity::parse(string_of(limits->Get(i)->value()));
    if (name.rfind(kHugePages, 0) != 0 || !amount || amount->is_zero()) continue;
    auto pages = node.find(name.substr(std::string_view(kHugePages).size()));
    if (pages == node.end() || pages->second == 0)
      return Error(Code::kInvalid, "container " + string_of(container.name()) + " requests " +
                                       name + ", and no such pages are reserved on this node");
    out[runtime_name(pages->first)] = amount->units();
  }
  bool any = std::any_of(node.begin(), node.end(), [](const auto& p) { return p.second > 0; });
  if (!any) out.clear();
  return out;
}

}  // namespace kubus::kubelet
