#include "services/controllers/migrations/rewrite.h"

#include <fmt/format.h>

#include "schemas/lib/schema/custom_info.h"
#include "services/controllers/controller.h"
#include "services/controllers/values.h"

namespace kubus::controllers::migrations {

Rewrite::Rewrite(kit::Client& client, std::string group, std::string resource,
                 kit::WriteOptions options, kit::Client::Done<std::string> done)
    : client_(client),
      group_(std::move(group)),
      resource_(std::move(resource)),
      options_(std::move(options)),
      done_(std::move(done)) {
  const auto& kind = schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions");
  client_.get({&kind, "", resource_ + "." + group_},
              lifetime_.bind([this](const Result<Object>& found) { on_definition(found); }));
}

Result<std::string> Rewrite::without_definition() const {
  const schema::KindInfo* kind = schema::builtin_registry().by_resource(group_, resource_);
  if (kind == nullptr || kind->transient)
    return Error(Code::kNotFound, "the cluster stores no such resource");
  // People migrate Secrets to get rid of an old key, which a write without a change doesn't do.
  if (kind->confidential)
    return Error(Code::kBadRequest, "a migration doesn't re-encrypt; use `kubus secrets rotate`");
  return std::string("nothing to write: a built-in kind has only one storage version");
}

void Rewrite::on_definition(const Result<Object>& definition) {
  if (!definition && definition.error().code == Code::kNotFound) return done_(without_definition());
  if (!definition) return done_(definition.error());
  definition_ = *definition;
  kind_ = client_.kinds().by_resource(group_, resource_);
  int64_t generation = number_in(part_of(definition_, "metadata"), "generation");
  if (kind_ == nullptr || !kind_->custom || kind_->custom->definition_uid != definition_.uid() ||
      kind_->custom->definition_generation.get() != generation)
    return done_(Error(Code::kUnavailable, "the definition isn't served yet"));
  read_page();
}

void Rewrite::read_page() {
  constexpr uint32_t kPageSize = 200;
  auto on_page = [this](Result<kit::Page> page) {
    if (!page) return done_(page.error());
    page_ = *std::move(page);
    std::erase_if(page_.items,
                  [this](const Object& o) { return o.api_version() == kind_->api_version(); });
    write_next();
  };
  client_.list(*kind_, "", "", "", kPageSize, page_.continue_token, lifetime_.bind(on_page));
}

void Rewrite::write_next() {
  if (page_.items.empty() && page_.continue_token.empty()) return finish();
  if (page_.items.empty()) return read_page();
  if (kind_->custom->conversion) {
    return done_(Error(Code::kBadRequest,
                       fmt::format("controllers can't call the conversion webhook; run `kubectl "
                                   "get {} -A -o json | kubectl replace -f -`, and migrate again",
                                   definition_.name())));
  }
  auto on_written = [this](const Result<Object>& written) {
    if (!written && written.error().code != Code::kNotFound) {
      const Error& error = written.error();
      return done_(Error(error.code, key_of(page_.items.back()) + ": " + error.message));
    }
    page_.items.pop_back();
    write_next();
  };
  client_.merge_patch(page_.items.back().key(), "{}", options_, lifetime_.bind(on_written));
}

void Rewrite::finish() {
  options_.subresource = "status";
  // With another storage version in between, objects could have that one.
  options_.revision = definition_.revision();
  auto on_written = [this](const Result<Object>& written) {
    if (!written) return done_(written.error());
    done_("all objects are stored as " + kind_->api_version());
  };
  client_.merge_patch(definition_.key(),
                      fmt::format(R"({{"status":{{"storedVersions":["{}"]}}}})", kind_->version),
                      options_, lifetime_.bind(on_written));
}

}  // namespace kubus::controllers::migrations
