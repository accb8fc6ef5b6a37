#include "agents/dns/zone/further_names.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::dns {

void add_further_names(const Object& service, const std::string& domain,
                       std::vector<Record>* records) {
  constexpr size_t kMaxNames = 64;  // each one copies all addresses
  auto names =
      containers::annotation_values(service.annotation(containers::kDnsNames).value_or(""));
  if (names.empty()) return;
  names.resize(std::min(names.size(), kMaxNames));
  std::string suffix = "." + std::string(service.ns()) + ".svc." + domain;
  std::string own = std::string(service.name()) + suffix;
  for (size_t i = 0, count = records->size(); i < count; ++i) {
    Record record = (*records)[i];
    bool address = record.type == RecordType::kA || record.type == RecordType::kAaaa;
    if (record.name != own || (!address && record.type != RecordType::kNone)) continue;
    for (const std::string& name : names) {
      record.name = to_lower(name) + suffix;
      if (containers::is_host_name(record.name)) records->push_back(record);
    }
  }
  std::sort(records->begin(), records->end());
  records->erase(std::unique(records->begin(), records->end()), records->end());
}

}  // namespace kubus::dns
