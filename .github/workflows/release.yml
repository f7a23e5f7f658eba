# RELEASING.md describes this workflow and the repository variable that it needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-[a-z]+.[0-9]+"]

permissions: {}

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  extended:
    uses: ./.github/workflows/extended.yml
    with:
      old-upgrades: true
    permissions:
      contents: read

  packages:
    needs: extended
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
      id-token: write # cosign signs as this workflow
    env:
      REGISTRY_HOST: ${{ vars.REGISTRY_HOST }}
    steps:
      - name: Check the registry host
        # Without a host, the login would send the token to Docker's default registry.
        run: |
          if [[ ! "$REGISTRY_HOST" =~ ^[a-z0-9-]+(\.[a-z0-9-]+)+$ ]]; then
            echo "::error::Set the repository variable REGISTRY_HOST to the host name of" \
              "GitHub's container registry, without a scheme or a path. See RELEASING.md."
            exit 1
          fi
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: make setup
      - uses: docker/setup-qemu-action@v4 # the Dockerfile runs commands on arm64 too
        with:
          platforms: arm64
          cache-image: false
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4 # Helm and cosign also read Docker's credentials
        with:
          registry: ${{ env.REGISTRY_HOST }}
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Build everything, and push and sign the image and the chart
        run: |
          owner=$(tr '[:upper:]' '[:lower:]' <<< "$GITHUB_REPOSITORY_OWNER")
          make release "VERSION=${GITHUB_REF_NAME#v}" "REGISTRY=$REGISTRY_HOST/$owner" KEY=identity \
            "URL=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: build/release
          if-no-files-found: error

  # A separate job, so that no build tool runs with a token that can write to the repository.
  files:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          cd "${GITHUB_REF_NAME#v}"
          # A release has no directories, so the checksums must name none.
          mv python/* .
          rm -r python
          sed -i 's|  python/|  |' SHA256SUMS
          sha256sum --check SHA256SUMS
          sha256sum image.json >> SHA256SUMS
          # These changes have invalidated the first job's signature.
          rm SHA256SUMS.sigstore.json
          cosign sign-blob --yes --bundle=SHA256SUMS.sigstore.json SHA256SUMS
          flags=(--verify-tag --title "$GITHUB_REF_NAME" --notes-file RELEASE_NOTES.md)
          if [[ "$GITHUB_REF_NAME" == *-* ]]; then
            flags+=(--prerelease)
          fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" ./*
