package swift

import (
	"context"
	"fmt"
	"net/http"

	"cartwheel/harness/target/client/login"
)

// loginScheme sends a token, or gets one from TempAuth ("The Auth System" in Swift's
// documentation).
func (o Options) loginScheme() login.Scheme {
	return login.Scheme{
		Open: o.authenticate,
		Add: func(r *http.Request, token string) error {
			if token != "" {
				r.Header.Set("X-Auth-Token", token)
			}
			return nil
		},
	}
}

func (o Options) authenticate(ctx context.Context, c *http.Client) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+o.Address+"/auth/v1.0", nil)
	if err != nil {
		return "", err
	}

	r.Header.Set("X-Auth-User", o.Login.User)
	r.Header.Set("X-Auth-Key", o.Login.Password)
	response, err := c.Do(r)
	if err != nil {
		return "", err
	}
	if response.StatusCode/100 == 4 {
		return "", login.RefusalFromResponse(response)
	}

	_ = response.Body.Close() // the answer is in the header
	token := response.Header.Get("X-Auth-Token")
	if token == "" {
		return "", fmt.Errorf("status %s without a token", response.Status)
	}
	return token, nil
}
