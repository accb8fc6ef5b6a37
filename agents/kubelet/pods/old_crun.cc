#include "agents/kubelet/pods/old_crun.h"

#include <algorithm>
#include <memory>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::kubelet {
namespace {

struct CrunFit {
  bool needs_runc = false;
  std::set<std::string> images;  // that decide the user of a container without HOME
};

bool may_open_tunnels(const boost::json::object& security) {
  return std::ranges::any_of(array_in(object_in(security, "capabilities"), "add"),
                             [](const boost::json::value& name) {
                               std::string_view text = name.get_string();
                               return text.ends_with("NET_ADMIN") || text == "ALL";
                             });
}

CrunFit crun_fit_of(const Object& pod) {
  constexpr int64_t kOfImage = -1;
  const boost::json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  int64_t pod_user = kubus::number_in(object_in(spec, "securityContext"), "runAsUser", kOfImage);
  CrunFit out{.needs_runc = pod.annotation(containers::kUserName).has_value()};
  for (const char* list : {"initContainers", "containers"}) {
    for (const boost::json::value& container : array_in(spec, list)) {
      const boost::json::object& security = object_in(container, "securityContext");
      out.needs_runc |=
          may_open_tunnels(security) || object_in(container, "lifecycle").contains("postStart");
      auto is_home = [](const boost::json::value& v) { return text_in(v, "name") == "HOME"; };
      if (std::ranges::any_of(array_in(container, "env"), is_home)) continue;
      int64_t user = kubus::number_in(security, "runAsUser", pod_user);
      out.needs_runc |= user > 0;
      if (user == kOfImage) out.images.insert(string_in(container, "image"));
    }
  }
  return out;
}

}  // namespace

void choose_beside_old_crun(const Object& pod, Runtime& runtime,
                            std::function<void(Result<std::string>)> done) {
  auto fit = std::make_shared<CrunFit>(crun_fit_of(pod));
  auto finish = [fit, done = std::move(done)] { done(std::string(fit->needs_runc ? "runc" : "")); };
  if (fit->needs_runc || fit->images.empty()) return finish();
  for (const std::string& image : std::set(fit->images)) {
    runtime.image_status(image, [fit, image, finish](const Result<std::optional<Image>>& found) {
      std::optional<Image> present = found ? *found : std::nullopt;
      fit->needs_runc |= !present || present->uid.value_or(0) != 0;
      fit->images.erase(image);
      if (fit->images.empty()) finish();
    });
  }
}

}  // namespace kubus::kubelet
