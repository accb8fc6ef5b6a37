#include "services/gateway/registry/record.h"

#include <array>
#include <boost/json.hpp>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/lib/base/lookup.h"
#include "services/gateway/api/requests.h"

namespace kubus::gateway::registry {
namespace {

Result<wire::RequestT> writes_for(const pushed::Image& image, const std::vector<Object>& present) {
  kit::WriteOptions options{.field_manager = "kubus-registry", .return_object = false};
  auto out = kit::create_request(pushed::kind(), image.ns, image.to_json(), options);
  if (!out) return out;
  out->atomic = true;
  for (const Object& object : present) {
    pushed::Image other = pushed::Image::of(object);
    std::set<std::string> tags(other.tags.begin(), other.tags.end());
    boost::json::object spec;
    bool same = other.digest == image.digest;
    if (same) {
      tags.insert(image.tags.begin(), image.tags.end());
      spec = {{"pushedAt", image.pushed_at_ms}, {"folder", image.folder}};
    } else if (std::erase_if(tags, [&](auto& tag) { return is_among(image.tags, tag); }) == 0) {
      continue;
    }
    spec["tags"] = boost::json::array(tags.begin(), tags.end());
    options.revision = object.revision();
    wire::RequestT patch = kit::merge_patch_request(
        object.key(), boost::json::serialize(boost::json::object{{"spec", spec}}), options);
    (same ? out->operations.front() : out->operations.emplace_back()) =
        std::move(patch.operations[0]);
  }
  return out;
}

}  // namespace

void record(kit::Client& client, const HttpRequest& request, const pushed::Image& image,
            const std::function<void(Status)>& done, int tries) {
  constexpr int kMaxTries = 20;
  auto on_answer = [=, &client](const Result<kit::Answer>& answer) {
    Status s = answer ? kit::status_of(answer->outcome()) : answer.error();
    bool raced = !s && is_among(std::array{Code::kConflict, Code::kAlreadyExists, Code::kNotFound},
                                s.error().code);
    raced&& tries < kMaxTries ? record(client, request, image, done, tries + 1) : done(s);
  };
  client.list_all(pushed::kind(), image.ns, "", pushed::selector_of(image.repository),
                  [=, &client](const Result<kit::Page>& page) {
                    if (!page) return done(page.error());
                    auto writes = writes_for(image, page->items);
                    if (!writes) return done(writes.error());
                    set_identity(request, &*writes);
                    client.call(*std::move(writes), on_answer);
                  });
}

}  // namespace kubus::gateway::registry
