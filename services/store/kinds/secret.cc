// Secret: merges stringData; checks the keys that the type requires, size and immutability.
#include <boost/json/parse.hpp>

#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/account.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxSecretBytes = 1024 * 1024;

void require_key(const json::object& data, std::string_view key, FieldErrors* errors) {
  if (text_in(data, key).empty()) errors->required(keyed("data", key));
}

void require_json(const json::object& data, std::string_view key, FieldErrors* errors) {
  if (!data.contains(key)) {
    errors->required(keyed("data", key));
    return;
  }
  std::optional<Buffer> bytes = codec::from_base64(text_in(data, key));
  boost::system::error_code bad;
  if (bytes) json::parse(boost::json::string_view(as_text(*bytes).data(), bytes->size()), bad);
  if (!bytes || bad) errors->invalid(keyed("data", key), "<secret>", "must be JSON");
}

class Secret final : public KindBehaviour {
 public:
  void prepare_create(Context&, json::object& object) const override {
    merge_text(object);
    if (text_in(object, "type") == token::kSecretType) {
      json::object& annotations = make_object(make_object(object, "metadata"), "annotations");
      annotations.erase(token::kFormerFilledFor);
      annotations[token::kFilledFor] = "";
    }
    unmark_copy(object);
  }
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    merge_text(after);
    // Clients can omit the type.
    if (!has(after, "type")) carry(before, after, "type");
    unmark_copy(after);
  }
  void default_before(json::object& object) const override { default_to(object, "type", "Opaque"); }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& data = object_in(object, "data");
    size_t bytes = 0;
    for (const auto& [key, v] : data) {
      bytes += text_of(v).size() * 3 / 4;
      std::string wrong = validation::check_config_key(key);
      if (!wrong.empty()) errors->invalid(keyed("data", key), json::value(key), wrong);
    }
    if (bytes > kMaxSecretBytes) errors->too_long("data", kMaxSecretBytes);
    check_type(object, data, errors);
    if (before != nullptr) check_changes(*before, object, errors);
  }

 private:
  // The token controller sees only metadata, and would delete a marked Secret of another type.
  static void unmark_copy(json::object& object) {
    json::object* metadata = object_at(object, "metadata");
    json::object* annotations = metadata ? object_at(*metadata, "annotations") : nullptr;
    if (annotations == nullptr || text_in(object, "type") == token::kSecretType) return;
    annotations->erase(token::kFilledFor);
    annotations->erase(token::kFormerFilledFor);
  }

  static void merge_text(json::object& object) {
    const json::object* text = object_at(object, "stringData");
    if (text != nullptr && !text->empty()) {
      json::object plain = *text;
      json::object& data = make_object(object, "data");
      for (const auto& [key, v] : plain) data[key] = codec::base64(as_bytes(text_of(v)));
    }
    object.erase("stringData");
  }

  static void check_type(const json::object& object, const json::object& data,
                         FieldErrors* errors) {
    std::string_view type = text_in(object, "type");
    if (type == "kubernetes.io/tls") {
      // They may be empty until a controller fills them.
      for (const char* key : {"tls.crt", "tls.key"}) {
        if (!data.contains(key)) errors->required(keyed("data", key));
      }
    } else if (type == "kubernetes.io/basic-auth") {
      if (!data.contains("username") && !data.contains("password")) {
        errors->required("data[username]");
        errors->required("data[password]");
      }
    } else if (type == "kubernetes.io/ssh-auth") {
      require_key(data, "ssh-privatekey", errors);
    } else if (type == "kubernetes.io/dockercfg") {
      require_json(data, ".dockercfg", errors);
    } else if (type == "kubernetes.io/dockerconfigjson") {
      require_json(data, ".dockerconfigjson", errors);
    } else if (type == token::kSecretType) {
      const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
      if (text_in(annotations, token::kAccountName).empty())
        errors->required(keyed("metadata.annotations", token::kAccountName));
    }
  }

  static void check_changes(const json::object& before, const json::object& after,
                            FieldErrors* errors) {
    if (!same(before, after, "type"))
      errors->invalid("type", *after.if_contains("type"), "field is immutable");
    if (!flag_in(before, "immutable")) return;
    if (!flag_in(after, "immutable"))
      errors->forbidden("immutable", "field is immutable once it is true");
    if (!same(before, after, "data"))
      errors->forbidden("data", "field is immutable when `immutable` is set");
  }
};

}  // namespace

KUBUS_KIND("", Secret, Secret);

}  // namespace kubus::store::kinds
