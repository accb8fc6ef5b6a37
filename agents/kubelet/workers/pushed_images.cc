// The pushed images of PodSupply. The store has decided which of them a Pod may name.
#include <fmt/format.h>

#include <algorithm>

#include "agents/kubelet/pods/images.h"
#include "agents/kubelet/workers/pod_supply.h"
#include "services/common/host/image/containerd_errors.h"
#include "services/common/kinds/images/uses.h"

namespace kubus::kubelet {
namespace {

// `words`: the runtime's message.
std::string pushed_pull_failure(const std::string& image, const Result<Object>& record,
                                const std::string& words) {
  static constexpr const char* kNoDelivery[] = {"not found", "service unavailable", "bad gateway",
                                                "timeout"};
  static constexpr const char* kOtherPlatform[] = {"no match for platform"};
  std::string start = fmt::format("image \"{}\" can't be pulled: ", image), nodes;
  if (!record || containerd_error::matches(words, kOtherPlatform) ||
      !containerd_error::matches(containerd_error::without_names(words), kNoDelivery))
    return start + words;
  for (const pushed::Holder& holder : pushed::Image::of(*record).holders)
    nodes.append(nodes.empty() ? ", which are on " : ", ").append(holder.node);
  return start + pushed::kNotDelivered + nodes;
}

bool is_recorded_content(const std::string& image, const Object& record, const Image& present) {
  pushed::Reference exact = *pushed::parse_reference(image);
  if (exact.digest.empty()) exact.digest = pushed::Image::of(record).digest;
  return std::ranges::count(present.digests, exact.text()) > 0;
}

}  // namespace

void PodSupply::read_pushed(const std::string& image, std::function<void(Result<Object>)> done) {
  auto reference = pushed::parse_reference(image);
  if (!reference) return done(Object());
  if (!ports_.bus.connected()) return done(Error(Code::kUnavailable, "the bus is away"));
  client_.list_all(pushed::kind(), reference->ns, "", pushed::selector_of(reference->repository),
                   lifetime_.bind([reference, done](const auto& page) {
                     if (!page) return done(page.error());
                     done(pushed::find(page->items, *reference));
                   }));
}

void PodSupply::check_pushed(const std::string& image, const Image& present,
                             std::function<void(Result<Present>)> done) {
  read_pushed(image, [image, present, done](const Result<Object>& record) {
    // Containers restart also while the store is away.
    if (!record) return done(Present{present});
    done(*record && is_recorded_content(image, *record, present) ? Present{present} : Present{});
  });
}

void PodSupply::pull_pushed(const std::string& image, std::function<bool()> needed,
                            std::function<void(Result<Image>)> done) {
  // Without that server, the runtime would look the reserved host up in DNS.
  if (identity_.on_disk() && !import_source_.is_known()) {
    return done(
        Error(Code::kUnavailable, import_source_.is_used()
                                      ? "kubus-images hasn't started on this node"
                                      : "a node with --runtime-endpoint can't run pushed images"));
  }
  read_pushed(image, [this, image, needed, done](const Result<Object>& record) {
    if (record && !*record) return done(Error(Code::kNotFound, pushed::not_pushed_message(image)));
    // The image server resolves the tag from a cache, which may be behind the store.
    auto inspected = [this, image, record, done](const Result<Image>& got) {
      if (!got || !record || !identity_.on_disk() || is_recorded_content(image, *record, *got))
        return done(got);
      done(Error(Code::kUnavailable,
                 "the tag of image \"" + image + "\" has moved during its pull"));
    };
    auto pulled = [this, image, record, inspected, done](const Result<std::string>& id,
                                                         const Credentials& with) {
      if (id) return inspect_pulled(image, *id, with, inspected);
      done(Error(id.error().code, pushed_pull_failure(image, record, id.error().message)));
    };
    puller_.pull({image, {Credentials()}, needed, pulled});
  });
}

}  // namespace kubus::kubelet
