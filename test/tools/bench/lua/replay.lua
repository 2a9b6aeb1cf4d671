-- wrk -s replay.lua URL -- FILE [TOKEN]
-- Sends the requests of FILE in turn. Each line has a method, a path and perhaps a body, with tabs between them.
package.path = debug.getinfo(1, "S").source:match("^@(.*/)") .. "?.lua"
require("common")

local requests, sent = {}, 0

function init(args)
  wrk.headers["Content-Type"] = "application/json"
  wrk.headers.Authorization = args[2] and "Bearer " .. args[2]
  for line in io.lines(args[1]) do
    local method, path, body = line:match("^(.-)\t(.-)\t(.*)$")
    requests[#requests + 1] = wrk.format(method, path, nil, body ~= "" and body or nil)
  end
end

function request()
  sent = sent % #requests + 1
  return requests[sent]
end
