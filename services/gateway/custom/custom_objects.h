// Custom objects in the version that a client requests. The store keeps each object in the version
// and under the schema of its last write. Loop thread only.
#pragma once

#include <functional>
#include <vector>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/gateway/api/format.h"
#include "services/gateway/custom/conversions.h"
#include "services/gateway/custom/definitions.h"

namespace kubus::gateway {

// Returns true if show() would leave the object as it is.
bool is_shown_as_stored(const Object& object, const schema::KindInfo& kind);

bool matches_fields(const selectors::FieldSelector& fields, const Object& object);

class CustomObjects {
 public:
  using Done = std::function<void(Result<std::vector<Object>>)>;

  CustomObjects(bus::Ports ports, kit::Client& client)
      : ports_(ports),
        client_(client),
        definitions_(ports, client),
        conversions_(ports, definitions_) {}

  // Gives objects the defaults of their definition, converts them to the version of `kind` and
  // prunes them. Keeps their order. Objects of built-in kinds stay as they are. `done` may be
  // called at once.
  void show(const schema::KindInfo& kind, std::vector<Object> objects, Done done);
  // The same for an answer in this format, and only the objects that match `fields`. Metadata
  // needs no conversion, so it can be read while a webhook is down.
  void select(const Format& format, const selectors::FieldSelector& fields,
              std::vector<Object> objects, const Done& done);

  // Sends a request with one operation on an object of `kind`, and repeats it with the conversions
  // that the store requests. `done` is called as by Client::call().
  void call(wire::RequestT request, const schema::KindInfo& kind,
            std::function<void(Result<kit::Answer>)> done);

  Definitions& definitions() { return definitions_; }
  Conversions& conversions() { return conversions_; }

 private:
  struct Write;

  void show_with(const schema::KindInfo& kind,
                 const std::shared_ptr<const Definitions::Schemas>& schemas,
                 std::vector<Object> objects, const Done& done);
  void send(const std::shared_ptr<Write>& write);
  void convert_for(const std::shared_ptr<Write>& write, const kit::Answer& answer);

  bus::Ports ports_;
  kit::Client& client_;
  Definitions definitions_;
  Conversions conversions_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
