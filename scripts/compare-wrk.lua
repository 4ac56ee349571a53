-- Makes wrk send the same message of 128 bytes again and again. The argument is the author's id.
-- Without a function `request`, wrk runs no Lua during the load.

function init(args)
    wrk.method = "POST"
    wrk.headers["Content-Type"] = "application/json"
    -- With a key, the server reads as much of each request as from the load generator. The null
    -- system does not remember keys.
    wrk.headers["Idempotency-Key"] = "1/1"
    wrk.body = string.format('{"author":%s,"body":"%s"}', args[1], string.rep("b", 128))
end
